# A producer and a consumer of the gem `stomp`. Arguments, input and output are those of stomp_py.py.
require 'json'
require 'monitor'
require 'stomp'

# It warns of each connection that ends, which is expected here.
$VERBOSE = nil

CHANNEL, DESTINATION = ARGV
PACE = ARGV[2].to_f / 1000
CONNECT = JSON.parse(ARGV[3])
QUEUE = JSON.parse(ARGV[4])
PLACES = ARGV[5..].map { |place| place.split(':') }
# The file of the authority for TLS; empty: no TLS.
CA = ENV.fetch('CHAOS_CA', '')
WINDOW = 20
OUTPUT = Mutex.new

def tell(kind, event)
  at = Process.clock_gettime(Process::CLOCK_MONOTONIC, :float_millisecond)
  line = JSON.generate({ type: kind, atMs: at }.merge(event))
  OUTPUT.synchronize { $stdout.write("#{line}\n") }
end

# Connects to the next node whenever its connection ends.
class Client
  def initialize(name, first)
    @name = name
    @next = first
    @count = 0
    @connection = nil
    Thread.new { loop { live } }
  end

  private

  def live
    node, port = PLACES[@next % PLACES.size]
    @next += 1
    connection = open(port.to_i)
    return unless connection.connection_frame.command == 'CONNECTED'

    @count += 1
    @consumer = "#{@name} (#{@count})"
    tell('connected', consumer: @consumer, node: node)
    @connection = connection
    start
    while (frame = connection.receive) && frame.command != 'ERROR'
      frame.command == 'RECEIPT' ? receipt(frame.headers['receipt-id']) : message(frame)
    end
  rescue StandardError
    # The node is down, or went down meanwhile.
    sleep 0.1
  ensure
    tell('disconnected', consumer: @consumer, node: node) if @connection
    @connection = nil
    close(connection)
  end

  def open(port)
    host = { host: '127.0.0.1', port: port, login: CONNECT['login'].to_s, passcode: CONNECT['passcode'].to_s }
    host[:ssl] = Stomp::SSLParams.new(ts_files: CA, use_ruby_ciphers: true) unless CA.empty?
    headers = { 'accept-version' => '1.2', 'host' => CONNECT['host'] }
    Stomp::Connection.new(hosts: [host], reliable: false, connect_headers: headers)
  end

  def close(connection)
    connection&.disconnect
  rescue StandardError
    nil
  end

  # The connection may end at any moment; the thread that reads it notices.
  def safely
    connection = @connection
    yield connection if connection
  rescue StandardError
    nil
  end
end

class Producer < Client
  def initialize(name, first)
    @guard = Monitor.new
    @open = {}
    @number = 0
    super
  end

  def produce
    @guard.synchronize do
      return if @connection.nil? || @open.size >= WINDOW

      id = "#{@name}-#{@number}"
      @number += 1
      @open[id] = true
      transmit(id)
    end
  end

  private

  def start
    @guard.synchronize { @open.each_key { |id| transmit(id) } }
  end

  def transmit(id)
    safely do |connection|
      tell('sent', id: id, channel: CHANNEL)
      connection.publish(DESTINATION, id, { 'receipt' => id, 'persistent' => 'true' }.merge(QUEUE))
    end
  end

  def receipt(id)
    @guard.synchronize { tell('confirmed', id: id) if @open.delete(id) }
  end
end

class Consumer < Client
  private

  def start
    headers = { 'id' => '0', 'ack' => 'client-individual', 'prefetch-count' => '50' }.merge(QUEUE)
    @connection.subscribe(DESTINATION, headers, '0')
  end

  def message(frame)
    id = frame.body
    marked = frame.headers['redelivered'] == 'true'
    tell('delivered', id: id, channel: CHANNEL, consumer: @consumer, isMarked: marked)
    tell('acknowledged', id: id, consumer: @consumer)
    @connection.ack(frame.headers['ack'], 'receipt' => id)
  end

  def receipt(id)
    tell('settled', id: id, consumer: @consumer)
  end
end

# Ctrl-C reaches all processes of the terminal. This one ends with its input.
trap('INT', 'IGNORE')
$stdout.sync = true
Consumer.new("#{CHANNEL}-c", 0)
producer = Producer.new(CHANNEL, 1)
is_stopping = false
Thread.new do
  $stdin.gets
  is_stopping = true
  # It does not outlive the run, however that ended.
  $stdin.read
  exit!
end
until is_stopping
  producer.produce
  sleep PACE
end
sleep
