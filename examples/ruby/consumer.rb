require 'stomp'

$stdout.sync = true
hosts = [61613, 61623, 61633].map { |port| { host: '127.0.0.1', port: port, login: 'shop', passcode: 'secret' } }
client = Stomp::Client.new(
  hosts: hosts, reliable: true, closed_check: false, max_reconnect_delay: 1.0,
  connect_headers: { 'accept-version' => '1.2', 'host' => 'localhost', 'heart-beat' => '10000,10000' }
)
client.subscribe('/queue/orders', 'ack' => 'client-individual') do |message|
  next if message.headers['message-id'] == 'revoked' # a notice for lockstep-worker:true, not a job

  puts message.body # process the message, then acknowledge it
  client.acknowledge(message)
end
begin
  client.join
rescue Stomp::Error::StompException => e
  warn e.message # an ERROR: the library connects again
  retry
end
