// A process with nothing but a driver on a connection of its own: it must end by itself once the driver is closed.
const [, , dist, servers] = process.argv;
const { NatsRpcDriver } = await import(`${dist}/transport/nats/index.js`);

const driver = new NatsRpcDriver({ servers }, { closeTimeoutMs: 200, initTimeoutMs: 5_000 });
process.once('message', async () => {
  await driver.close();
  process.disconnect();
});
const context = { cluster: 'orders', id: 'a', interop: false, receive: () => undefined };
try {
  await driver.init({ ...context, report: (error) => process.send({ reported: error.code }) });
  process.send({ reported: 'started' });
} catch ({ code }) {
  process.send({ reported: code });
}
