/** The types of `client.queue`. The compiler checks this file, and fails if a marked line compiles. */
import { connect } from '@lockstep/client';
import type { JobStatus, StompClient } from '@lockstep/client';
import t from 'tap';
import * as v from 'valibot';
import { z } from 'zod';

type Same<A, B> = [A, B] extends [B, A] ? (0 extends 1 & A ? false : true) : false;

/** Compiles only if the value has exactly this type. */
function expectType<Expected>() {
  return <Actual>(_value: Actual, ..._proof: Same<Actual, Expected> extends true ? [] : [never]): void => {};
}

export async function useZod(client: StompClient): Promise<void> {
  const schema = z.object({ to: z.string(), copies: z.number().default(1) });
  const mail = client.queue('mail', { schema, result: z.iso.datetime().transform((text) => new Date(text)) });
  const job = await mail.submit({ to: 'ann' });
  expectType<Date>()(await job.result());
  expectType<Date>()(await mail.job(job.id).result());
  expectType<'stored' | 'kept'>()(await mail.send({ to: 'ann' }, { key: 'ann' }));
  await mail.work(async ({ data }) => {
    expectType<{ to: string; copies: number }>()(data);
    return new Date().toISOString();
  });
  await mail.work(async (one) => (one.attempt === 1 ? one.postpone(1) : ''));
  for await (const failed of mail.failed()) expectType<unknown>()(failed.data);

  // @ts-expect-error -- a field is missing
  await mail.send({ copies: 2 });
  // @ts-expect-error -- a field is misspelt
  await mail.submit({ to: 'ann', copys: 2 });
  // @ts-expect-error -- a schedule has the same data
  await mail.schedule('daily', { to: 1 }, { cron: '0 9 * * *' });
  // @ts-expect-error -- a schedule has one kind of times
  await mail.schedule('daily', { to: 'ann' }, { cron: '0 9 * * *', periodMs: 1 });
  // @ts-expect-error -- a handler returns the input of the result's schema
  await mail.work(() => new Date());
  // @ts-expect-error -- only `nack` and `postpone` stand in for a result
  await mail.work(() => true);
  // @ts-expect-error -- the result is missing
  await mail.work(async () => {});
  // @ts-expect-error -- the data has no such field
  await mail.work(({ data }) => String(data.from));
}

export async function useValibot(client: StompClient): Promise<void> {
  const sizes = client.queue('sizes', { schema: v.pipe(v.string(), v.transform(Number)) });
  await sizes.work(({ data }) => expectType<number>()(data));
  expectType<unknown>()(await (await sizes.submit('1')).result());
  // @ts-expect-error -- a producer gives the input of the schema
  await sizes.send(1);
}

export async function useParameters(client: StompClient): Promise<void> {
  const reports = client.queue<{ months: number }, { pages: number }>('reports');
  await reports.work(({ data }) => ({ pages: data.months }));
  expectType<{ pages: number }>()(await (await reports.submit({ months: 1 })).result());
  await client.queue('any').work(({ data }) => expectType<unknown>()(data));
  // @ts-expect-error -- the data has another type
  await reports.send({ months: '1' });
  // @ts-expect-error -- this is not a schema
  client.queue('reports', { schema: { months: 1 } });
}

export async function useOptions(
  client: StompClient,
  { LOGIN }: NodeJS.ProcessEnv,
  signal?: AbortSignal,
): Promise<void> {
  await connect('tcp://broker', { login: LOGIN, passcode: LOGIN, tls: { ca: LOGIN }, signal });
  await client.send('/queue/a', '', { key: LOGIN, signal });
  await client.job('/queue/a', '').result({ signal });
}

function pagesOf(status: JobStatus<{ pages: number }>): number | string | undefined {
  if (status.state === 'done') return status.result.pages;
  if (status.state === 'failed') return status.error.message;
  // @ts-expect-error -- a job that is not done may have no result
  expectType<{ pages: number }>()(status.result);
  return status.result?.pages;
}

t.test('the state of a job tells the compiler what its status has', async (t) => {
  t.equal(pagesOf({ state: 'done', attempt: 1, result: { pages: 2 } }), 2);
  t.equal(pagesOf({ state: 'failed', attempt: 1, error: { message: 'broken' } }), 'broken');
});
