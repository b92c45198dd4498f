# A connection to the next node. Its calls die with "STOMP: ..." after an ERROR, or if the node is gone or silent.
package Broker;
use strict;
use warnings;
use parent 'Net::Stomp';
use List::Util 'shuffle';
use Socket 'SO_SNDTIMEO';

my @hosts = shuffle map { { hostname => '127.0.0.1', port => $_ } } 61613, 61623, 61633;

sub new {
    my ($class) = @_;
    push @hosts, shift @hosts;
    my $self = $class->SUPER::new({ %{ $hosts[0] }, timeout => 15 });
    $self->socket->sockopt(SO_SNDTIMEO, pack 'l!l!', 10, 0);    # seconds for which a write may block
    # The library sends no heart-beats, but each one from the node restarts the timeout.
    $self->connect({ login => 'shop', passcode => 'secret', 'accept-version' => '1.1', host => 'localhost',
                     'heart-beat' => '0,10000' });
    return $self;
}

sub receive_frame {
    my ($self) = @_;
    my $frame = $self->SUPER::receive_frame or die "STOMP: the connection is lost\n";
    die 'STOMP: ', $frame->headers->{message}, "\n" if $frame->command eq 'ERROR';
    return $frame;
}

# The library leaves out the body "0", because Perl takes it for false. A reference is always true.
sub send_frame {
    my ($self, $frame) = @_;
    my $body = $frame->body // '';
    $frame->body(bless \$body, 'Broker::Body');
    return $self->SUPER::send_frame($frame);
}

package Broker::Body {    ## no critic (ProhibitMultiplePackages)
    use overload '""' => sub { ${ $_[0] } }, bool => sub { 1 }, fallback => 1;
}

# The library would connect again without a pause, also in the middle of a transaction.
sub _reconnect { die "STOMP: the connection is lost\n" }

# The library reports its own failures here.
sub _logdie {
    my ($self, $reason) = @_;
    die 'STOMP: ', $reason =~ s/STOMP: //r, "\n";
}

1;
