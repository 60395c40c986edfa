/**
 * Terminates a program and its descendants if this process dies, as by SIGKILL, and so stops renewing the program's
 * lock. A shell in a session of its own waits for the end of a pipe that only this process holds open. It finds the
 * descendants by the rules of {@link ProcessTree}.
 *
 * The script must run in dash, bash and BusyBox, whose `kill` refuses "--" and whose `sleep` may refuse fractions.
 */
import { spawn } from 'node:child_process';
import type { Lineage } from './process-tree.ts';

export const WATCHDOG_SCRIPT = `
trap '' HUP INT QUIT TERM USR1 USR2
seconds=$1 fraction=$2
read -r child mark shared || exit
members=$child
while read -r line; do members=$line; done

list() {
  if [ -r /proc/self/stat ]; then
    for file in /proc/[0-9]*/stat; do
      read -r stat <"$file" && set -- \${stat##*) } && echo "\${stat%% *} $1 $2 $3 \${20}"
    done
  else ps -A -o pid= -o state= -o ppid= -o pgid=; fi
}
has() { case " $1 " in *" $2 "*) ;; *) return 1 ;; esac; }
look() {
  known=$members members= before=none table=$(list)
  while [ "$members" != "$before" ]; do
    before=$members
    while read -r pid state parent group started; do
      case $state in Z* | '') continue ;; esac
      has "$members" "$pid" && continue
      if has "$known" "$pid" || has "$known" "$pid@$started" ||
        has "$members" "$parent" || [ "$group" = "$child" ] ||
        { [ "$group" = "$shared" ] && tr '\\0' '\\n' <"/proc/$pid/environ" | grep -qxF "$mark"; }
      then members="$members $pid"; fi
    done <<END
$table
END
  done
  [ -n "$table" ] || members=$known
  [ -n "$members" ]
}

look && kill -TERM $members
while [ "$seconds" -gt 0 ] && look; do sleep 1; seconds=$((seconds - 1)); done
look && sleep "$fraction"
for round in 1 2 3 4 5; do look && kill -KILL $members; done`;

export class Watchdog {
  readonly #shell;
  #members = '';

  constructor(killAfterMs: number) {
    // Its arguments omit "kvorum", so that it survives `pkill -9 -f kvorum`.
    const grace = [Math.floor(killAfterMs / 1000), (killAfterMs % 1000) / 1000].map(String);
    this.#shell = spawn('/bin/sh', ['-c', WATCHDOG_SCRIPT, 'lock-watchdog', ...grace], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    // Windows and minimal containers have no such shell; the program then runs without a watchdog.
    this.#shell.on('error', () => undefined).stdin.on('error', () => undefined);
  }

  guard({ pid, mark, sharedGroup }: Lineage): void {
    this.#shell.stdin.write(`${pid} ${mark} ${sharedGroup ?? 'none'}\n`);
  }

  /**
   * Names the descendants that are known so far, by `identityOf`. They may be orphans by the time this process dies.
   */
  track(identities: readonly string[]): void {
    const members = identities.join(' ');
    if (members !== this.#members) this.#shell.stdin.write(`${members}\n`);
    this.#members = members;
  }

  dismiss(): void {
    if (this.#shell.pid !== undefined) this.#shell.kill('SIGKILL');
  }
}
