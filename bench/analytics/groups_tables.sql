create table facts (few text not null, other text not null, many text not null, few_id int not null, other_id int not null,
  many_id int not null, own_id int not null, small int not null, medium int not null, amount double precision not null);
create table few_keys (few_id int not null, weight double precision not null);
create table many_keys (many_id int not null, many text not null, weight double precision not null);
create table own_keys (own_id int not null, label text not null, weight double precision not null);
