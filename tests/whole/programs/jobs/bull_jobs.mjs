// Bull: `node bull_jobs.mjs work` starts a worker.

import { once } from "node:events";
import { done, produce, report, require, secure, url } from "./common.mjs";

const Queue = require("bull");

const redis = { maxRetriesPerRequest: null, enableReadyCheck: false, socketTimeout: 8000, ...secure };
const queue = new Queue("bull", url, { redis }).on("error", report);
if (process.argv[2] === "work") {
  queue.process(done);
} else if (process.argv[2] === "close") {
  // Closes an idle worker when its input ends, and prints the jobs that it has started.
  queue.process(async (job) => console.log(`job ${job.id}`));
  await once(process.stdin.resume(), "end");
  await queue.close();
} else {
  await produce((data) => queue.add(data), Number(process.argv[2]));
  await queue.close();
}
