<?php
require __DIR__ . '/connect.php';

/** Returns when the node has gone. */
function consume(Stomp $stomp): void
{
    $stomp->subscribe('/queue/orders', ['id' => 'orders', 'ack' => 'client-individual']);
    while (true) {
        if (!$stomp->hasFrame()) {
            continue;
        }
        $frame = @$stomp->readFrame();
        if ($frame === false) {
            return;
        }
        if ($frame->headers['message-id'] === 'revoked') {
            continue; // a notice for lockstep-worker:true, not a job
        }
        echo $frame->body, "\n"; // process the message, then acknowledge it
        $stomp->ack($frame->headers['message-id'], ['subscription' => 'orders']);
    }
}

while (true) {
    try {
        consume(connect_to_broker());
    } catch (StompException $error) {
        error_log($error->getMessage()); // an ERROR: connect again
    }
}
