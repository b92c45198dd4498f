#!/usr/bin/perl
use strict;
use warnings;
use FindBin;
use lib $FindBin::Bin;
use Broker;

sub consume {
    my ($stomp) = @_;
    $stomp->subscribe({ destination => '/queue/orders', id => 'orders', ack => 'client-individual',
                        'prefetch-count' => 10 });
    while (my $frame = $stomp->receive_frame) {
        next if $frame->headers->{'message-id'} eq 'revoked';    # a notice for lockstep-worker:true, not a job
        print $frame->body, "\n";    # process the message, then acknowledge it
        $stomp->ack({ frame => $frame, subscription => 'orders' });
    }
    return;
}

STDOUT->autoflush;
while (1) {
    eval { consume(Broker->new) };
    warn $@;
    sleep 1;
}
