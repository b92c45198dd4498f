# frozen_string_literal: true

require 'digest'
require 'securerandom'
require_relative 'broker'

# Connections that no call is using, by process: a fork must not share them.
IDLE = Hash.new { |idle, pid| idle[pid] = [] }

def send_through(broker, destination, body, id)
  broker.publish(destination, body, 'duplicate-id' => id, 'receipt' => 'stored')
  receipt = broker.receive
ensure
  # Also after an interruption, so that no other call gets the late RECEIPT.
  receipt ? IDLE[Process.pid].push(broker) : broker.close
end

# Repeats the SEND until its RECEIPT arrives. The broker stores one message per duplicate-id.
def send_once(destination, body, id = SecureRandom.uuid)
  # A header cannot hold every id, so an unusual one is replaced by its hash.
  id = Digest::SHA256.hexdigest(id.to_s) unless id.to_s.b.match?(%r{\A[\w:./@-]{0,255}\z})
  broker = IDLE[Process.pid].pop
  begin
    send_through(broker || Broker.new, destination, body, id)
  rescue IOError => e
    warn e.message
    broker = nil
    sleep 1
    retry
  end
end

$stdout.sync = true
while (line = $stdin.gets)
  send_once('/queue/orders', line.chomp)
  puts "stored #{line}"
end
