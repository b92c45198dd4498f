/** Adds to an example consumer what docs/clients/workers.md advises for workers. */
import { basename } from 'node:path';

import { withAsyncHandler } from './libraries.ts';
import type { Library } from './libraries.ts';

export interface WorkerOptions {
  readonly queue: string;
  /** Each job waits until this file exists. */
  readonly gate: string;
  /** 0: none. */
  readonly ackTimeoutMs: number;
}

interface Additions {
  /** The header `ack` of the SUBSCRIBE, and how the language writes further ones. */
  readonly ackHeader: string;
  readonly header: (name: string, value: string) => string;
  /** The statement that acknowledges, and the job with a transaction that takes its place. */
  readonly ack: string;
  readonly job: string;
}

const awaitGate = `while (!(await import('node:fs')).existsSync('GATE')) await new Promise((on) => setTimeout(on, 50));`;
/** The application serves the files of the cluster's directory too. */
const awaitGateInPage = `while (!(await fetch('/gate')).ok) await new Promise((on) => setTimeout(on, 250));`;
const inJavaScript = {
  ackHeader: "ack: 'client-individual'",
  header: (name: string, value: string) => `'${name}': '${value}'`,
};
const withArrow = (name: string, value: string): string => `'${name}' => '${value}'`;

/** As in docs/clients/stompjs.md. */
const stompjsJob = (client: string, wait = awaitGate): string => `
  const socket = ${client}.webSocket;
  ${wait}
  if (!${client}.connected || ${client}.webSocket !== socket) return;
  const transaction = ${client}.begin();
  ${client}.publish({ destination: 'RESULTS', body: message.body, headers: { transaction: transaction.id } });
  message.ack({ transaction: transaction.id });
  transaction.commit();`;

/** By the name of a library, or by its folder. */
const additions: Readonly<Record<string, Additions>> = {
  python: {
    ackHeader: 'ack="client-individual"',
    header: (name, value) => `**{"${name}": "${value}"}`,
    ack: 'connection.ack(frame.headers["ack"])',
    job: [
      'import os, time',
      'while not os.path.exists("GATE"): time.sleep(0.05)',
      'transaction = connection.begin()',
      'connection.send("RESULTS", frame.body, transaction=transaction)',
      'connection.ack(frame.headers["ack"], transaction=transaction)',
      'connection.commit(transaction)',
    ].join(`\n${' '.repeat(16)}`),
  },
  ruby: {
    ackHeader: "'ack' => 'client-individual'",
    header: withArrow,
    ack: "broker.ack(message.headers['ack'])",
    job: `sleep 0.05 until File.exist?('GATE')
      broker.begin('job')
      broker.publish('RESULTS', message.body, transaction: 'job')
      broker.ack(message.headers['ack'], transaction: 'job')
      broker.commit('job')`,
  },
  perl: {
    ackHeader: "ack => 'client-individual'",
    header: withArrow,
    ack: "$stomp->ack({ frame => $frame, subscription => 'orders' });",
    job: `select(undef, undef, undef, 0.05) until -e 'GATE';
      $stomp->send_frame(Net::Stomp::Frame->new({ command => 'BEGIN', headers => { transaction => 'job' } }));
      $stomp->send({ destination => 'RESULTS', body => $frame->body, transaction => 'job' });
      $stomp->ack({ frame => $frame, subscription => 'orders', transaction => 'job' });
      $stomp->send_frame(Net::Stomp::Frame->new({ command => 'COMMIT', headers => { transaction => 'job' } }));`,
  },
  php: {
    ackHeader: "'ack' => 'client-individual'",
    header: withArrow,
    ack: "check($stomp, $stomp->ack($frame->headers['message-id'], ['subscription' => 'orders']));",
    job: `while (!file_exists('GATE')) usleep(50_000);
      @$stomp->begin('job');
      @$stomp->send('RESULTS', $frame->body, ['transaction' => 'job']);
      @$stomp->ack($frame->headers['message-id'], ['subscription' => 'orders', 'transaction' => 'job']);
      @$stomp->commit('job');`,
  },
  go: {
    ackHeader: 'stomp.AckClientIndividual',
    header: (name, value) => `stomp.SubscribeOpt.Header("${name}", "${value}")`,
    ack: 'connection.Ack(message)',
    job: `func() error {
      for _, err := os.Stat("GATE"); err != nil; _, err = os.Stat("GATE") { time.Sleep(50 * time.Millisecond) }
      transaction, err := connection.BeginWithError()
      if err != nil { return err }
      if err := transaction.Send("RESULTS", "text/plain", message.Body); err != nil { return err }
      if err := transaction.Ack(message); err != nil { return err }
      return transaction.Commit()
    }()`,
  },
  stompit: {
    ...inJavaScript,
    ack: 'client.ack(message);',
    job: `${awaitGate}
      const transaction = client.begin();
      transaction.send({ destination: 'RESULTS' }).end(body);
      client.ack(message, { transaction: transaction.id });
      transaction.commit();`,
  },
  stompjs: { ...inJavaScript, ack: 'message.ack();', job: stompjsJob('client') },
  'rx-stomp': { ...inJavaScript, ack: 'message.ack();', job: stompjsJob('stomp.stompClient') },
  spring: { ...inJavaScript, ack: 'message.ack();', job: stompjsJob('client', awaitGateInPage) },
};

/** A listener of Spring JMS runs in a transaction already, which also covers its result. */
function asJmsWorker(source: string, { queue, gate }: WorkerOptions): string {
  const job = `
    while (!new java.io.File("${gate}").exists()) Thread.sleep(50);
    return order;`;
  return source
    .replace(
      '@JmsListener(',
      `@org.springframework.messaging.handler.annotation.SendTo("${basename(queue)}-results") $&`,
    )
    .replace('void receive(Message message) throws', 'String receive(Message message) throws InterruptedException,')
    .replace('// process the message', job);
}

/** Whether the library can add headers such as `ack-timeout` to its subscription. JMS cannot. */
export function hasHeaders({ folder }: Library): boolean {
  return folder !== 'jms';
}

/** Returns the program with `lockstep-worker:true`, and with a transaction that sends each job's body as its result. */
export function asWorker(library: Library, source: string, options: WorkerOptions): string {
  if (!hasHeaders(library)) return asJmsWorker(source, options);
  const { queue, gate, ackTimeoutMs } = options;
  const { ackHeader, header, ack, job } = additions[library.name] ?? additions[library.folder]!;
  const headers = [ackHeader, header('lockstep-worker', 'true'), header('max-deliveries', '0')];
  if (ackTimeoutMs > 0) headers.push(header('ack-timeout', String(ackTimeoutMs)));
  if (!source.includes(ackHeader) || !source.includes(ack))
    throw new Error(`the example of ${library.name} has changed`);
  return withAsyncHandler(source)
    .replace('\t"log"', '$&; "os"') // the job in Go needs this import
    .replace(ackHeader, headers.join(', '))
    .replace(ack, () => job.replaceAll('GATE', gate).replace('RESULTS', `${queue}-results`));
}
