// A process with nothing but the driver of node b, which broadcasts. It must end by itself once the driver is closed.
const [, , dist, json] = process.argv;
const { GrpcRpcDriver } = await import(`${dist}/transport/grpc/index.js`);

const driver = new GrpcRpcDriver(JSON.parse(json));
await driver.init({
  cluster: 'orders',
  id: 'b',
  interop: false,
  receive: () => process.send('received'),
  report: () => undefined,
});
const timer = setInterval(() => driver.broadcast({ kind: 'timeoutNow', term: 1, leader: 'b' }), 20);
process.once('message', async () => {
  clearInterval(timer);
  await driver.close();
  process.disconnect();
});
process.send('started');
