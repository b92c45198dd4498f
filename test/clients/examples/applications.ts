/** Replaces the main loop of an example producer, as a team does that pastes its function into an application. */
import type { Library } from './libraries.ts';

/** Each application sends the lines of its input to `QUEUE`, and prints `stored LINE` when a call has returned. */
interface Applications {
  /** The beginning of the example's own main loop. */
  readonly main: RegExp;
  /** Whether the caller of the example's function can choose the id. */
  readonly takesIds?: true;
  /** Gives the call for the line `limited` one second, and then prints `interrupted`. */
  readonly timeLimit: string;
  /** Each line has an id and a body in hexadecimal digits, with a hyphen between. Not every function takes an id. */
  readonly texts: string;
  /** Sends the first line itself, and the others from eight threads or tasks. */
  readonly threads?: string;
  /** Sends the first line itself, and each other one from a fork. Eight forks run at a time. */
  readonly forks?: string;
}

type Kind = Exclude<keyof Applications, 'main' | 'takesIds'>;

const pythonSend = `
import os, signal, threading
def send(line):
    send_once("QUEUE", line.rstrip("\\n"))
    os.write(1, f"stored {line}".encode())`;

const rubySend = `
require 'timeout'
def send_line(line)
  send_once('QUEUE', line.chomp)
  $stdout.syswrite("stored #{line}")
end`;

const perlSend = `
sub send_line { chomp(my $line = shift); send_once('QUEUE', $line); syswrite STDOUT, "stored $line\\n" }`;

const phpSend = `
function send_line($line) { send_once('QUEUE', rtrim($line)); echo "stored $line"; }`;

const goMain = (loop: string): string => `
func sendLine(ctx context.Context, line string) {
  if sendOnce(ctx, "QUEUE", newID(), line) == nil { fmt.Println("stored", line) } else { fmt.Println("interrupted") }
}
func main() {
  lines := bufio.NewScanner(os.Stdin)
  ${loop}
}`;

/** It also ends the class. */
const javaRun = (loop: string): string => `
  void sendLine(String line) {
    try { sendOnce(line); System.out.println("stored " + line); }
    catch (InterruptedException interruption) { System.out.println("interrupted"); }
  }
  public void run(String... arguments) throws Exception {
    var lines = new Scanner(System.in);
    ${loop}
  }
}`;

const inJavaScript = (input: string): Omit<Applications, 'main'> => {
  const send = `const sendLine = (line) => sendOnce('QUEUE', line).then(() => 'stored ' + line);`;
  return {
    timeLimit: `${send}
      for await (const line of ${input}) {
        const limit = new Promise((resolve) => line === 'limited' && setTimeout(resolve, 1000, 'interrupted'));
        console.log(await Promise.race([sendLine(line), limit]));
      }`,
    texts: `for await (const line of ${input}) {
        const bytes = Uint8Array.from(line.split('-')[1].match(/../g) ?? [], (digits) => parseInt(digits, 16));
        await sendOnce('QUEUE', new TextDecoder().decode(bytes));
        console.log('stored ' + line);
      }`,
    threads: `${send}
      const tasks = Array.from({ length: 8 }, async () => {});
      for await (const line of ${input}) tasks.push(tasks.shift().then(() => sendLine(line)).then(console.log));`,
  };
};

/** By the folder of a library. */
const applications: Readonly<Record<string, Applications>> = {
  python: {
    main: /^for line in/m,
    takesIds: true,
    texts: `
for line in sys.stdin:
    message_id, body = (bytes.fromhex(digits).decode() for digits in line.split("-"))
    send_once("QUEUE", body, message_id)
    print("stored", line, end="", flush=True)`,
    // TimeoutError is an OSError, like the library's errors. The timer repeats, in case it hits a call of the library.
    timeLimit: `${pythonSend}
def interrupt(*_): raise TimeoutError()
signal.signal(signal.SIGALRM, interrupt)
for line in sys.stdin:
    try:
        signal.setitimer(signal.ITIMER_REAL, 1 if line == "limited\\n" else 0, 20)
        send(line)
    except TimeoutError:
        signal.alarm(0)
        print("interrupted", flush=True)`,
    threads: `${pythonSend}
from concurrent.futures import ThreadPoolExecutor
send(sys.stdin.readline())
threads = ThreadPoolExecutor(8)
for line in sys.stdin: threads.submit(send, line).add_done_callback(lambda call: call.result())`,
    forks: `${pythonSend}
send(sys.stdin.readline())
for i, line in enumerate(sys.stdin):
    if i >= 8: os.wait()
    if os.fork() == 0: send(line); os._exit(0)`,
  },
  ruby: {
    main: /^\$stdout\.sync/m,
    takesIds: true,
    texts: `$stdin.each_line do |line|
        id, body = line.chomp.split('-', -1).map { |digits| [digits].pack('H*').force_encoding('UTF-8') }
        send_once('QUEUE', body, id)
        $stdout.syswrite("stored #{line}")
      end`,
    // With a class, the interruption is a StandardError, like the library's errors.
    timeLimit: `${rubySend}
      $stdin.each_line do |line|
        Timeout.timeout(line == "limited\\n" ? 1 : 0, Class.new(Timeout::Error)) { send_line(line) }
      rescue Timeout::Error
        $stdout.syswrite("interrupted\\n")
      end`,
    threads: `${rubySend}
      send_line($stdin.gets)
      lines = Queue.new
      8.times { Thread.new { loop { send_line(lines.pop) } } }
      $stdin.each_line { |line| lines.push(line) }`,
    forks: `${rubySend}
      send_line($stdin.gets)
      $stdin.each_line.with_index { |line, i| Process.wait if i >= 8; fork { send_line(line); exit! } }`,
  },
  perl: {
    main: /^(?:STDOUT->autoflush|\$\| = 1)/m,
    takesIds: true,
    texts: `while (my $line = <STDIN>) {
        my ($id, $body) = map { pack 'H*', $_ } $line =~ /(\\w*)-(\\w*)/;
        send_once('QUEUE', $body, $id);
        syswrite STDOUT, "stored $line";
      }`,
    timeLimit: `${perlSend}
      $SIG{ALRM} = sub { die "interrupted\\n" };
      while (my $line = <STDIN>) {
        eval { alarm($line eq "limited\\n" ? 1 : 0); send_line($line); 1 } or syswrite STDOUT, $@;
      }`,
    threads: `${perlSend}
      use threads;
      use Thread::Queue;
      send_line(scalar <STDIN>);
      my $lines = Thread::Queue->new;
      threads->create(sub { send_line($lines->dequeue) while 1 }) for 1 .. 8;
      while (my $line = <STDIN>) { $lines->enqueue($line) }`,
    forks: `${perlSend}
      use POSIX ();
      send_line(scalar <STDIN>);
      while (my $line = <STDIN>) {
        wait if $. > 9;
        if (fork == 0) { send_line($line); POSIX::_exit(0) }
      }`,
  },
  php: {
    main: /^while \(\(\$line/m,
    takesIds: true,
    texts: `while (($line = fgets(STDIN)) !== false) {
        [$id, $body] = array_map('hex2bin', explode('-', rtrim($line)));
        send_once('QUEUE', $body, $id);
        echo "stored $line";
      }`,
    timeLimit: `${phpSend}
      pcntl_async_signals(true);
      pcntl_signal(SIGALRM, fn () => throw new RuntimeException());
      while (($line = fgets(STDIN)) !== false) {
        pcntl_alarm($line === "limited\\n" ? 1 : 0);
        try { send_line($line); } catch (RuntimeException) { echo "interrupted\\n"; }
      }`,
    forks: `${phpSend}
      send_line(fgets(STDIN));
      for ($i = 0; ($line = fgets(STDIN)) !== false; $i++) {
        if ($i >= 8) pcntl_wait($status);
        if (pcntl_fork() === 0) { send_line($line); exit; }
      }`,
  },
  go: {
    main: /^func main/m,
    takesIds: true,
    texts: goMain(`for lines.Scan() {
      hyphen := 0
      for lines.Text()[hyphen] != '-' { hyphen++ }
      id, _ := hex.DecodeString(lines.Text()[:hyphen])
      body, _ := hex.DecodeString(lines.Text()[hyphen+1:])
      if sendOnce(context.Background(), "QUEUE", string(id), string(body)) == nil { fmt.Println("stored", lines.Text()) }
    }`),
    timeLimit: goMain(`for lines.Scan() {
      limit := time.Hour
      if lines.Text() == "limited" { limit = time.Second }
      ctx, cancel := context.WithTimeout(context.Background(), limit)
      sendLine(ctx, lines.Text())
      cancel()
    }`),
    threads: goMain(`waiting := make(chan string)
      for i := 0; i < 8; i++ { go func() { for line := range waiting { sendLine(context.Background(), line) } }() }
      for lines.Scan() { waiting <- lines.Text() }`),
  },
  jms: {
    main: /^ {2}@Override/m,
    texts: javaRun(`while (lines.hasNextLine()) {
      String line = lines.nextLine();
      sendOnce(new String(java.util.HexFormat.of().parseHex(line.split("-", -1)[1]), "UTF-8"));
      System.out.println("stored " + line);
    }`),
    timeLimit: javaRun(`while (lines.hasNextLine()) {
      String line = lines.nextLine();
      var call = new Thread(() -> sendLine(line));
      call.start();
      call.join(line.equals("limited") ? 1000 : 0);
      call.interrupt();
      call.join();
    }`),
    threads: javaRun(`sendLine(lines.nextLine());
      var threads = java.util.concurrent.Executors.newFixedThreadPool(8);
      while (lines.hasNextLine()) { String line = lines.nextLine(); threads.execute(() -> sendLine(line)); }`),
  },
  javascript: { main: /^let last/m, ...inJavaScript('createInterface({ input: process.stdin })') },
  spring: { main: /^document\.forms/m, ...inJavaScript('typedLines()') },
};

export function hasApplication({ folder }: Library, kind: Kind): boolean {
  return applications[folder]![kind] !== undefined;
}

export function takesIds({ folder }: Library): boolean {
  return applications[folder]!.takesIds === true;
}

/** Returns the edit that makes a producer an application of this kind. */
export function asApplication(kind: Kind): (source: string, library: Library, queue: string) => string {
  return (source, { name, folder }, queue) => {
    const { main, [kind]: application } = applications[folder]!;
    const end = source.search(main);
    if (end < 0) throw new Error(`the example of ${name} has changed`);
    return `${source.slice(0, end)}${application!.replaceAll('QUEUE', queue)}\n`;
  };
}
