/** Usage: bull-jobs.js bull|bullmq worker|producer, with REDIS_URL. See outages.release.test.ts for the output. */
import console from 'node:console';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import Bull from 'bull';
import { Queue, Worker } from 'bullmq';

const [library, role] = process.argv.slice(2);
const url = process.env.REDIS_URL;
const run = async ({ data }) => console.log(`ran ${data.number}`);
const logged = (part) => part.on('error', ({ message }) => console.log(message));

if (role === 'producer') {
  const queue = logged(library === 'bull' ? new Bull(library, url) : new Queue(library, { connection: { url } }));
  for (let number = 1; ; number += 1) {
    await queue.add('job', { number }).then(
      () => console.log(`added ${number}`),
      ({ message }) => console.log(`failed ${number} ${message}`),
    );
    await delay(100);
  }
} else if (library === 'bull') await logged(new Bull(library, url)).process('job', run);
else logged(new Worker(library, run, { connection: { url } }));
