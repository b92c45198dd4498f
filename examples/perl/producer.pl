use strict;
use warnings;
use FindBin;
use lib $FindBin::Bin;
use Broker;
use Time::HiRes 'time';

my $stomp;

# Repeats the SEND until its RECEIPT arrives. The broker stores one message per duplicate-id.
sub send_once {
    my ($destination, $body) = @_;
    my %message = (destination => $destination, body => $body, 'duplicate-id' => join('-', $$, time, rand));
    until (eval { ($stomp //= Broker->new)->send_with_receipt(\%message) }) {
        warn $@;
        undef $stomp;    # closes the connection
        sleep 1;
    }
}

$| = 1;
while (my $line = <STDIN>) {
    chomp $line;
    send_once('/queue/orders', $line);
    print "stored $line\n";
}
