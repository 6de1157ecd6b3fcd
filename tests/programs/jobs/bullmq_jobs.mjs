// BullMQ: `node bullmq_jobs.mjs work` starts a worker.

import { appendFileSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";

// Its packages are in the folder MODULES.
const { Queue, Worker } = createRequire(`${process.env.MODULES}/`)("bullmq");

const { SENTINELS, REDIS_USER: username, REDIS_PASSWORD: password, REDIS_CA } = process.env;
const sentinels = SENTINELS.split(",").map((one) => ({ host: one.split(":")[0], port: Number(one.split(":")[1]) }));
const tls = REDIS_CA && { ca: readFileSync(REDIS_CA) };
const connection = {
  ...{ sentinels, name: "mymaster", maxRetriesPerRequest: null },
  ...{ username, password, sentinelUsername: username, sentinelPassword: password },
  ...(tls && { tls, sentinelTLS: tls, enableTLSForSentinelMode: true }),
};

if (process.argv[2] === "work") {
  const worker = new Worker("jobs", async (job) => appendFileSync(process.env.DONE, `${job.data}\n`), {
    connection,
    concurrency: 4,
  });
  worker.on("error", (error) => console.error(String(error)));
} else {
  const queue = new Queue("jobs", { connection });
  queue.on("error", (error) => console.error(String(error)));
  let errors = 0;
  for (let number = 0; number < Number(process.argv[2]); number += 1) {
    for (;;) {
      try {
        await queue.add("job", number, { removeOnComplete: true });
        break;
      } catch (error) {
        errors += 1;
        console.error(`job ${number}: ${error}`);
        await new Promise((resolve) => setTimeout(resolve, 200));
      }
    }
  }
  console.log(errors);
  await queue.close();
}
