// node bullmq.mjs PORT COUNT: prints the seconds until 50 producers and a worker with 50 slots have finished the jobs.

import { createRequire } from "node:module";

const { Queue, Worker } = createRequire(`${process.env.MODULES}/`)("bullmq");
const [port, count] = process.argv.slice(2).map(Number);
const connection = { host: "127.0.0.1", port };
const queue = new Queue("bench", { connection });
const worker = new Worker("bench", async () => {}, { connection, concurrency: 50 });
await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);

const began = performance.now();
let [added, completed] = [0, 0];
const finished = new Promise((resolve) => worker.on("completed", () => ++completed === count && resolve()));
async function produce() {
  while (added++ < count) await queue.add("mail", { to: "reader@example.com" }, { removeOnComplete: true });
}
await Promise.all([finished, ...Array.from({ length: 50 }, produce)]);
console.log((performance.now() - began) / 1000);
await Promise.all([queue.close(), worker.close()]);
