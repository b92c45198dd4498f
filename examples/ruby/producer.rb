# frozen_string_literal: true

require 'securerandom'
require_relative 'broker'

# Connections that no call is using, by process: a fork must not share them.
IDLE = Hash.new { |idle, pid| idle[pid] = [] }

def send_through(broker, destination, body, id)
  broker.publish(destination, body, 'duplicate-id' => id, 'receipt' => id)
  receipt = broker.receive
ensure
  # Also after an interruption, so that no other call gets the late RECEIPT.
  receipt ? IDLE[Process.pid].push(broker) : broker.close
end

# Repeats the SEND until its RECEIPT arrives. The broker stores one message per duplicate-id.
def send_once(destination, body, id = SecureRandom.uuid)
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
