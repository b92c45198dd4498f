# frozen_string_literal: true

require_relative 'broker'

$stdout.sync = true
loop do
  broker = Broker.new
  broker.subscribe('/queue/orders', 'id' => 'orders', 'ack' => 'client-individual', 'prefetch-count' => '10')
  loop do
    message = broker.receive
    next if message.headers['message-id'] == 'revoked' # a notice for lockstep-worker:true, not a job

    puts message.body # process the message, then acknowledge it
    broker.ack(message.headers['ack'])
  end
rescue StandardError => e
  warn e.message
  broker&.close
  sleep 1
end
