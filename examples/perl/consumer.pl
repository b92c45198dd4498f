use strict;
use warnings;
use Net::Stomp;

$| = 1;
my @hosts = map { { hostname => '127.0.0.1', port => $_ } } 61613, 61623, 61633;
my $stomp = Net::Stomp->new({ hosts => \@hosts, connect_delay => 1 });
$stomp->connect({ login => 'shop', passcode => 'secret', 'accept-version' => '1.1', host => 'localhost' });
$stomp->subscribe({ destination => '/queue/orders', id => 'orders', ack => 'client-individual' });
while (1) {
    my $frame = $stomp->receive_frame or next;    # undef: it has connected to another node
    warn $frame->headers->{message}, "\n" if $frame->command eq 'ERROR';    # it connects again
    next if $frame->command ne 'MESSAGE';
    next if $frame->headers->{'message-id'} eq 'revoked';    # a notice for lockstep-worker:true, not a job
    print $frame->body, "\n";                     # process the message, then acknowledge it
    $stomp->ack({ frame => $frame, subscription => 'orders' });
}
