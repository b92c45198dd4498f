<?php

require __DIR__ . '/connect.php';

function consume(Stomp $stomp): void
{
    $stomp->subscribe('/queue/orders', ['id' => 'orders', 'ack' => 'client-individual', 'prefetch-count' => '10']);
    while (true) {
        if (!$stomp->hasFrame()) {
            // The extension has no heart-beats, so a frame without an effect shows whether the node still answers.
            check($stomp, $stomp->unsubscribe('/queue/probe', ['id' => 'probe', 'receipt' => 'probe']));
            continue;
        }
        $frame = check($stomp, $stomp->readFrame());
        if ($frame->headers['message-id'] === 'revoked') {
            continue; // a notice for lockstep-worker:true, not a job
        }
        echo $frame->body, "\n"; // process the message, then acknowledge it
        check($stomp, $stomp->ack($frame->headers['message-id'], ['subscription' => 'orders']));
    }
}

while (true) {
    try {
        consume(connect_to_broker());
    } catch (StompException $error) {
        error_log($error->getMessage());
        unset($error); // its stack trace can keep the connection open
        sleep(1);
    }
}
