"""What the hunt sends. Nothing here talks to a server, so a seed alone decides the statements."""
