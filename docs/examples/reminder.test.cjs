const { createBroker } = require('lockstep');
const { connect } = require('lockstep/client');

/** The code under test: resolves when it has sent a reminder, a day later. */
async function remindTomorrow(client, text) {
  await new Promise((resolve) => setTimeout(resolve, 86_400_000));
  await client.send('/queue/reminders', text);
}

let broker;
let client;

beforeEach(async () => {
  jest.useFakeTimers();
  broker = await createBroker();
  client = await connect(broker.url);
});

afterEach(async () => {
  await client?.close();
  await broker?.close();
});

test('a reminder is sent after a day', async () => {
  const sent = remindTomorrow(client, 'water the plants');
  jest.advanceTimersByTime(86_400_000);
  await sent;
  const [reminder] = await broker.messages('/queue/reminders');
  expect(reminder.text()).toBe('water the plants');
});
