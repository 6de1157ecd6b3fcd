// Small uses of Node.js programs that keep their state in Redis. `node small.mjs NAME` runs one; REDIS is a node's address.

import assert from "node:assert/strict";
import { createRequire } from "node:module";

const load = createRequire(`${process.env.MODULES}/`);
const url = `redis://${process.env.REDIS}`;

async function ioredis(use) {
  const { default: Redis } = load("ioredis");
  const client = new Redis(url);
  try {
    await use(client);
  } finally {
    client.disconnect();
  }
}

async function nodeRedis(use) {
  const client = await load("redis").createClient({ url }).connect();
  try {
    await use(client);
  } finally {
    client.destroy();
  }
}

const small = {
  "rate-limiter-flexible": () =>
    ioredis(async (client) => {
      const { RateLimiterRedis } = load("rate-limiter-flexible");
      const limiter = new RateLimiterRedis({ storeClient: client, points: 2, duration: 60, keyPrefix: "flexible" });
      await limiter.consume("a");
      await limiter.consume("a");
      await assert.rejects(limiter.consume("a"), (rejected) => rejected.remainingPoints === 0);
    }),
  "rate-limit-redis": () =>
    ioredis(async (client) => {
      const { RedisStore } = load("rate-limit-redis");
      const store = new RedisStore({ sendCommand: (command, ...args) => client.call(command, ...args) });
      await store.init({ windowMs: 60000 });
      await store.increment("a");
      assert.equal((await store.increment("a")).totalHits, 2);
    }),
  "connect-redis": () =>
    nodeRedis(async (client) => {
      // It exports only to `import`, which would not look in MODULES.
      const { RedisStore } = load("./node_modules/connect-redis");
      const store = new RedisStore({ client });
      await store.set("id", { cookie: {}, n: 1 });
      assert.equal((await store.get("id")).n, 1);
    }),
  "bee-queue": async () => {
    const Queue = load("bee-queue");
    const queue = new Queue("bees", { redis: { url }, activateDelayedJobs: true });
    let attempts = 0;
    queue.process(2, async (job) => {
      if (job.data.fails && ++attempts === 1) throw new Error("again");
      return 2 * job.data.number;
    });
    const jobs = [
      queue.createJob({ number: 1 }),
      queue.createJob({ number: 2 }).delayUntil(Date.now() + 500),
      queue.createJob({ number: 3, fails: true }).retries(1),
    ];
    const results = jobs.map((job) => new Promise((resolve) => job.on("succeeded", resolve)));
    await queue.ready();
    await Promise.all(jobs.map((job) => job.save()));
    assert.deepEqual(await Promise.all(results), [2, 4, 6]);
    assert.equal(await queue.checkStalledJobs(), 0);
    assert.equal((await queue.checkHealth()).succeeded, 3);
    await queue.close();
  },
  keyv: async () => {
    const { default: KeyvRedis } = load("@keyv/redis");
    const { default: Keyv } = load("keyv");
    const keyv = new Keyv(new KeyvRedis(url));
    await keyv.set("a", { b: 1 }, 10000);
    assert.deepEqual(await keyv.get("a"), { b: 1 });
    await keyv.disconnect();
  },
};

await small[process.argv[2]]();
