peer_sources = files(
  'address.c',
  'answer.c',
  'frame.c',
  'identity.c',
  'link_socket.c',
  'messages.c',
  'peers.c',
  'removed.c',
  'simnet.c',
  'small_file.c',
  'stream.c',
  'wire.c',
)
