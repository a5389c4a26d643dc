arrow_sources = files(
  'c_data.c',
  'c_interface.c',
  'column.c',
  'field.c',
  'flatbuffer.c',
  'message.c',
  'reader.c',
  'value_text.c',
  'value_vector.c',
  'writer.c',
)
