<?php

ini_set('stomp.default_read_timeout_sec', '10');

/** Connects to the next node, or throws a StompException. */
function connect_to_broker(): Stomp
{
    $nodes = ['tcp://127.0.0.1:61613', 'tcp://127.0.0.1:61623', 'tcp://127.0.0.1:61633'];
    static $attempts = null;
    $attempts ??= array_rand($nodes);
    return new Stomp($nodes[$attempts++ % count($nodes)], 'shop', 'secret', ['accept-version' => '1.1']);
}

/** Throws if a call has returned false, which is how the extension reports most failures. */
function check(Stomp $stomp, mixed $result): mixed
{
    return $result ?: throw new StompException($stomp->error() ?: 'the node does not answer');
}
