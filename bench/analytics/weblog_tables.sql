create table hits (
  id bigint not null, seen timestamp not null, day date not null, site int not null, visitor bigint not null, visit bigint not null,
  address int not null, region int not null, country char(2) not null, url text not null, title text not null, referrer text not null,
  phrase text not null, engine smallint not null, advertiser smallint not null, campaign text, source smallint not null,
  agent text not null, os smallint not null, phone text not null, width smallint not null, height smallint not null,
  language varchar(5) not null, status smallint not null, bytes int not null, load_ms int not null, is_refresh bool not null,
  is_link bool not null, is_download bool not null, revenue numeric(10, 2));
