require 'securerandom'
require_relative 'broker'

# Repeats the SEND until its RECEIPT arrives. The broker stores one message per duplicate-id.
def send_once(destination, body, id = SecureRandom.uuid)
  @broker ||= Broker.new
  @broker.publish(destination, body, 'duplicate-id' => id, 'receipt' => id)
  @broker.receive # the RECEIPT
rescue StandardError => e
  warn e.message
  @broker&.close
  @broker = nil
  sleep 1
  retry
end

$stdout.sync = true
while (line = $stdin.gets)
  send_once('/queue/orders', line.chomp)
  puts "stored #{line}"
end
