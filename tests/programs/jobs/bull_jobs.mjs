// Bull: `node bull_jobs.mjs work` starts a worker.

import { connection, done, produce, report, require } from "./common.mjs";

const Queue = require("bull");

const redis = { ...connection, failoverDetector: false, socketTimeout: 8000 };
const queue = new Queue("bull", { redis }).on("error", report);
if (process.argv[2] === "work") {
  queue.process(done);
} else {
  await produce((data) => queue.add(data), Number(process.argv[2]));
  await queue.close();
}
