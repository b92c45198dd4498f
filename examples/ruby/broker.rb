# frozen_string_literal: true

require 'stomp'

# A connection to the next node. Its calls raise an IOError after an ERROR, or if the node is gone or silent.
class Broker < Stomp::Connection
  HOSTS = [61613, 61623, 61633].map { |port| { host: '127.0.0.1', port: port, login: 'shop', passcode: 'secret' } }
  HOSTS.shuffle!

  def initialize
    watch do
      super(hosts: HOSTS.rotate!.take(1), reliable: false, connect_timeout: 5, connread_timeout: 5,
            connect_headers: { 'accept-version' => '1.2', 'host' => 'localhost', 'heart-beat' => '10000,10000' })
    end
    check(connection_frame)
  end

  def publish(*)
    watch { super }
  end

  def receive
    check(watch { super })
  end

  # Closes the socket, and stops the heart-beats. After a failure, `disconnect` would connect again.
  def close
    _reconn_prep
  end

  private

  def check(frame)
    return frame if frame && frame.command != 'ERROR'

    close
    raise IOError, frame ? frame.headers['message'] : 'the connection is lost'
  end

  # Waits for the block as long as the node sends heart-beats.
  def watch(&block)
    thread = Thread.new { as_io_error(&block) }
    (raise IOError, 'the node is silent' if hb_received == false) until thread.join(1)
    thread.value
  ensure
    thread&.kill
  end

  # The library's errors have no common class, by which a caller could tell them from its own.
  def as_io_error
    Thread.current.report_on_exception = false
    yield
  rescue StandardError => e
    raise IOError, e.message
  end
end
