<?php

require __DIR__ . '/connect.php';

/** Repeats the SEND until its RECEIPT arrives. The broker stores one message per duplicate-id. */
function send_once(string $destination, string $body, ?string $id = null): void
{
    static $idle = []; // by process: a fork must not share a connection
    $id ??= bin2hex(random_bytes(16));
    // A header cannot hold every id, so an unusual one is replaced by its hash.
    $id = preg_match('~\A[\w:./@-]{0,255}\z~', $id) ? $id : hash('sha256', $id);
    // An interrupted call does not put its connection back, so that no other call gets the late RECEIPT.
    $stomp = $idle[getmypid()] ?? null;
    unset($idle[getmypid()]);
    while (true) {
        try {
            $stomp ??= connect_to_broker();
            $stomp->setReadTimeout(32); // a SEND to a full queue gets its ERROR after 30 s
            check($stomp, $stomp->send($destination, $body, ['duplicate-id' => $id, 'receipt' => 'stored']));
            $idle[getmypid()] = $stomp;
            return;
        } catch (StompException $error) {
            error_log($error->getMessage());
            $stomp = $error = null; // closes the connection
            sleep(1);
        }
    }
}

stream_set_timeout(STDIN, -1); // if the input is a socket, PHP would end it after a quiet minute
while (($line = fgets(STDIN)) !== false) {
    send_once('/queue/orders', rtrim($line, "\n"));
    echo 'stored ', $line;
}
