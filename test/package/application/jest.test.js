const { useEverything } = require('./use-everything.js');

afterEach(() => {
  jest.useRealTimers();
  jest.resetModules();
});

test('with real timers', async () => {
  const { page } = await useEverything(require('lockstep'), require('lockstep/client'));
  expect(page).toMatch(/^200 .*<script type="module"/s);
});

test('with fake timers that are installed after the package is loaded', async () => {
  const loaded = [require('lockstep'), require('lockstep/client')];
  jest.resetModules();
  jest.useFakeTimers();
  await useEverything(...loaded);
  expect(jest.getTimerCount()).toBe(0);
});

test.each([{ now: 0 }, { legacyFakeTimers: true }])('with fake timers that are installed before: %j', async (fake) => {
  jest.useFakeTimers(fake);
  await useEverything(require('lockstep'), require('lockstep/client'));
  expect(jest.getTimerCount()).toBe(0);
});

test('an error of the system has its remedy', async () => {
  const { createBroker } = require('lockstep');
  await expect(createBroker({ data: __filename })).rejects.toThrow(/^createBroker: .*`data`/);
});
