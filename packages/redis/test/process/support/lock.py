"""Usage: lock.py HOST PORT KEY. For each line of input, hands a lock to its rival and prints the count of handovers."""
import sys

import redis

TTL_S = 3600

host, port, key = sys.argv[1:]
client = redis.Redis(host=host, port=int(port))
holder, rival = (client.lock(key, timeout=TTL_S, blocking=False) for _ in range(2))
assert holder.acquire()

for _ in sys.stdin:
    assert not rival.acquire()
    assert holder.owned() and rival.locked() and not rival.owned()
    assert holder.extend(TTL_S)
    assert TTL_S < client.ttl(key) <= 2 * TTL_S
    assert holder.reacquire()
    assert 0 < client.ttl(key) <= TTL_S
    holder.release()
    assert rival.acquire()
    holder, rival = rival, holder
    print(client.incr(key + ":handovers"), flush=True)
