// BullMQ: `node bullmq_jobs.mjs work` starts a worker.

import { done, produce, report, require, secure, sentinelConnection, url } from "./common.mjs";

const { Queue, Worker } = require("bullmq");

const connection = sentinelConnection || { url, socketTimeout: 12000, retryStrategy: () => 50, ...secure };
if (process.argv[2] === "work") {
  new Worker("bullmq", done, { connection }).on("error", report);
} else {
  const queue = new Queue("bullmq", { connection }).on("error", report);
  if (process.argv[2] === "workers") {
    console.log(String((await queue.getWorkers()).length));
  } else {
    await produce((data) => queue.add("job", data), Number(process.argv[2]));
  }
  await queue.close();
}
