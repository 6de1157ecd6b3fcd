// BullMQ: `node bullmq_jobs.mjs work` starts a worker.

import { connection, done, produce, report, require } from "./common.mjs";

const { Queue, Worker } = require("bullmq");

if (process.argv[2] === "work") {
  new Worker("bullmq", done, { connection }).on("error", report);
} else {
  const queue = new Queue("bullmq", { connection }).on("error", report);
  await produce((data) => queue.add("job", data), Number(process.argv[2]));
  await queue.close();
}
