#!/usr/bin/perl
use strict;
use warnings;
use FindBin;
use lib $FindBin::Bin;
use Broker;
use Digest::SHA 'sha256_hex';
use Time::HiRes 'time';

my $idle;    # the connection, while no call is using it

sub CLONE { undef $idle; return }    # a new thread must not share it

# Repeats the SEND until its RECEIPT arrives. The broker stores one message per duplicate-id.
sub send_once {
    my ($destination, $body, $id) = @_;
    $id //= join '-', $$, time, rand;
    # A header cannot hold every id, so an unusual one is replaced by its hash.
    $id = sha256_hex($id) if $id !~ m{\A[\w:./\@-]{0,255}\z}a;
    my %message = (destination => $destination, body => $body, 'duplicate-id' => $id);
    $message{'content-length'} = length $body if $body =~ /\0/;    # a NUL would end the frame
    # An interrupted call does not put its connection back, so that no other call gets the late RECEIPT.
    my $stomp = $idle;
    undef $idle;
    until (eval { ($stomp //= Broker->new)->send_with_receipt(\%message) }) {
        die $@ if $@ && $@ !~ /^STOMP: /;    # the application's own exception, such as a time limit
        warn $@;
        undef $stomp;    # closes the connection
        sleep 1;
    }
    $idle = $stomp;
    return;
}

STDOUT->autoflush;
while (my $line = <>) {
    chomp $line;
    send_once('/queue/orders', $line);
    print "stored $line\n";
}
