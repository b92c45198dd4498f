require 'securerandom'
require 'stomp'
require 'timeout'

$stdout.sync = true
HOSTS = [61613, 61623, 61633].map { |port| { host: '127.0.0.1', port: port, login: 'shop', passcode: 'secret' } }
CONNECTION = Stomp::Connection.new(
  hosts: HOSTS, reliable: true, closed_check: false, max_reconnect_delay: 1.0,
  connect_headers: { 'accept-version' => '1.2', 'host' => 'localhost', 'heart-beat' => '10000,10000' }
)

# Repeats the SEND until its RECEIPT arrives. The broker stores one message per duplicate-id.
def send_once(destination, body)
  id = SecureRandom.uuid
  begin
    CONNECTION.publish(destination, body, 'duplicate-id' => id, 'receipt' => id)
    Timeout.timeout(5) { nil until CONNECTION.receive&.headers&.fetch('receipt-id', nil) == id }
  rescue Timeout::Error
    retry # the connection broke before the RECEIPT
  end
end

while (line = $stdin.gets)
  send_once('/queue/orders', line.chomp)
  puts "stored #{line}"
end
CONNECTION.disconnect
