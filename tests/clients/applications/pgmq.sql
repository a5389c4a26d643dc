-- The life of a queue of pgmq.
DO $$
BEGIN
    PERFORM pgmq.create('jobs');
    ASSERT (SELECT pgmq.send('jobs', '{"n": 1}'::jsonb)) = 1;
    ASSERT ARRAY(SELECT pgmq.send_batch('jobs', ARRAY['{"n": 2}', '{"n": 3}']::jsonb[]) ORDER BY 1) = '{2,3}';
    PERFORM pgmq.send('jobs', '{"n": 4}'::jsonb, 3600);
    ASSERT (SELECT message ->> 'n' FROM pgmq.read('jobs', 3600, 1)) = '1';
    ASSERT (SELECT msg_id FROM pgmq.pop('jobs')) = 2, 'a message that was read is hidden';
    ASSERT ARRAY(SELECT msg_id FROM pgmq.read('jobs', 3600, 10)) = '{3}', 'and so is a delayed one';
    ASSERT pgmq.archive('jobs', 1) AND pgmq.delete('jobs', 3);
    ASSERT (SELECT read_ct FROM pgmq.a_jobs) = 1;
    ASSERT (SELECT (queue_length, total_messages) = (1, 4) FROM pgmq.metrics('jobs'));
    ASSERT pgmq.purge_queue('jobs') = 1;
    ASSERT pgmq.drop_queue('jobs');
    ASSERT NOT EXISTS (SELECT FROM pgmq.list_queues());
END $$;
