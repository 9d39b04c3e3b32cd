import{a,b,c}from"./chunk-A4KGPECB.js";import"./chunk-RDVNYF55.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
