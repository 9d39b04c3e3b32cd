import{a,b,c}from"./chunk-RMAN2CQT.js";import"./chunk-IEBR4TLE.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
